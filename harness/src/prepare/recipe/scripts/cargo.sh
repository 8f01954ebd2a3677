# Builds the binary $NAME of the package in the current directory, and copies it to $OUT/node.
export CARGO_HOME="${CARGO_HOME:-$SCRATCH/cargo}" CARGO_TARGET_DIR="$SCRATCH/target"

# Packages that are copies of each other would share their output unless their sources look new.
test "$(cat "$SCRATCH/package" 2>&-)" = "$PWD" || find . -name .built -prune -o -name '*.rs' -exec touch {} +
mkdir -p "$SCRATCH" && echo "$PWD" >"$SCRATCH/package"

# Newer compilers have more lints, so treat the package as Cargo treats a dependency. Unlike
# RUSTFLAGS, this variable adds to the flags of the project.
export CARGO_BUILD_RUSTFLAGS="$CARGO_BUILD_RUSTFLAGS --cap-lints warn"
export CARGO_BUILD_WARNINGS=allow

# Further optimization would nearly double the time of a build, and spare a run very little.
cargo build --quiet --release --bin="$NAME" --message-format=json-render-diagnostics \
    --config profile.release.opt-level=1 --config 'profile.release.lto="off"' \
    --config profile.release.debug=true --config 'profile.release.package."*".debug=false' \
    >"$OUT/messages" || exit

# The configuration of the project decides in which subdirectory the binary is.
binary=$(sed -n 's,.*"executable":".*/scratch/target/\([^"]*\)".*,\1,p' "$OUT/messages")
cp "$CARGO_TARGET_DIR/$binary" "$OUT/node"
