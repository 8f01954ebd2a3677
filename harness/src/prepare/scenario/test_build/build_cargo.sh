# Runs Cargo with the arguments, and with $RECORDER in place of each test executable.
export CARGO_TARGET_DIR="$TOP/.splitbrain-tests/target" CARGO_INCREMENTAL=0
host=$(rustc -vV | sed -n 's/^host: //p')

# The user's downloads are read-only. If any is missing, download all of them again.
if test -n "$CARGO_NET_OFFLINE" || cargo fetch --quiet --offline --target "$host" 2>/dev/null; then
    export CARGO_NET_OFFLINE=true
else
    mkdir -p "$HOME/cargo"
    cp "$CARGO_HOME/config.toml" "$HOME/cargo" 2>/dev/null
    export CARGO_HOME="$HOME/cargo"
fi

toolchain=
case $1 in +*) toolchain=$1 && shift ;; esac
cargo $toolchain --config "target.$host.runner=['sh', '-c', 'eval \"\$RECORDER\"', 'sh']" "$@"
status=$?

rm -rf "$HOME/cargo" "$CARGO_TARGET_DIR/tmp" "$CARGO_TARGET_DIR"/*/deps/*.rlib "$CARGO_TARGET_DIR"/*/deps/*.rmeta
# Integration tests may write to this directory.
ln -s /tmp "$CARGO_TARGET_DIR/tmp" 2>/dev/null
exit $status
