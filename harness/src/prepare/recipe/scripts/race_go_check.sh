# Fails if `go build -race` cannot work. Go finds that out only after compiling its standard library.
if ! find "$(go env GOROOT)/src/runtime/race/" -name 'race_linux*.syso' | grep -q .; then
    echo 'this installation of Go does not include it' >&2
    exit 1
fi

compiler=$(go env CC)
printf '#include <pthread.h>\nint main(void) { return 0; }\n' >main.c
if ! $compiler -o main main.c; then
    echo "Go needs a C compiler for it, and CC=$compiler does not work (to use another, set CC and pass --env CC)" >&2
    exit 1
fi
