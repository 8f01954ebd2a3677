# shellcheck shell=sh
# Builds $OUT/node with the target of the project in $CMAKE_DIR that compiles the entry point $1, if
# there is one.

# CMake 4 refuses a project that also supports versions before 3.5.
export CMAKE_POLICY_VERSION_MINIMUM=3.5

# The build stays in place, because the program may link to the project's shared libraries.
build=${OUT%/*}/cmake-$(echo "$CMAKE_DIR" | cksum | cut -d ' ' -f 1)
cmake -S "$CMAKE_DIR" -B "$build" -G 'Unix Makefiles' -DCMAKE_BUILD_TYPE=RelWithDebInfo >/dev/null || exit
info=$(grep -rlF "\"$1\"" --include=DependInfo.cmake "$build" | sort | head -n 1)
test -n "$info" || exit 0

cmake --build "$build" --target "$(basename "${info%/*}" .dir)" >/dev/null || exit
output=$(xargs printf '%s\n' <"${info%/*}/link.txt" | sed -n '/^-o$/{n;p;}')
cd "${info%/CMakeFiles/*}" && cp "$output" "$OUT/node"
