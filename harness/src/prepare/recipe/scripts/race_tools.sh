# Makes the compilers in PATH use their race detectors, whatever the project's own build says.
tools=$HOME/race-tools
mkdir -p "$tools" || exit
export PLAIN_PATH="$PATH"

# Replaces the command $1 with a script that runs $2 first.
wrap() {
    command -v "$1" >/dev/null || return 0
    printf '#!/bin/sh\nPATH=$PLAIN_PATH\n%s\nexec %s "$@"\n' "$2" "$1" >"$tools/$1"
    chmod +x "$tools/$1"
}

# ThreadSanitizer ignores fences, and would report races in correct programs that use them. GCC can
# refuse those programs.
for compiler in cc c++ gcc g++ clang clang++; do
    wrap $compiler 'for word; do
        shift
        case $word in -static | -Werror | -*sanitize*) ;; *) set -- "$@" "$word" ;; esac
    done
    set -- "$@" $RENAMED -g -fsanitize=thread -Werror=tsan'
done
wrap go 'export CGO_ENABLED=1 GOFLAGS="$GOFLAGS -race"'

# The output of the first build is still there.
wrap mkdir 'set -- -p "$@"'
find . -name CMakeCache.txt -delete
find . -type f \( -name '*.c' -o -name '*.cc' -o -name '*.cpp' -o -name '*.cxx' \) -exec touch {} +
PATH=$tools:$PATH
REBUILD=1
