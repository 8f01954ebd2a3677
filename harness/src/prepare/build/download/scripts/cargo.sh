# Downloads the dependencies of the packages whose directories are the arguments into ./cargo.
export CARGO_HOME="$PWD/cargo"
host=$(rustc -vV | sed -n 's/^host: //p')
status=0
for dir; do
    cargo fetch --quiet --target "$host" --manifest-path "$dir/Cargo.toml" || status=1
done
exit $status
