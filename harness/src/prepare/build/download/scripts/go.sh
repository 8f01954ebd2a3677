# Downloads and compiles the imports of ./main.go into the shared caches, with the build flags in the
# arguments. Creates ./complete if it has found all of them.
export GOWORK=off

# With `direct`, Go would contact the host in the path of a module that no proxy has.
if test -n "$ONLY_REGISTRIES"; then
    configured=$(go env GOPROXY)
    export GOPROXY="$(echo "$configured" | sed -E 's/(^|[,| ])direct/\1off/g')"
    test "$GOPROXY" = "$configured" || trap list_refused EXIT
fi
list_refused() {
    grep -h 'GOPROXY=off' errors packages | grep -oE '[a-z0-9-]+(\.[a-z0-9-]+)+(/[^ :"@]*)?' >refused
}

# Go before 1.21 rejects the patch versions and `toolchain` lines that later versions write.
go list -m >/dev/null 2>&1 || sed -i.old -E 's,^(go [0-9]+\.[0-9]+)\..*,\1,; \,^toolchain ,d' go.mod

go list -mod=mod -e -deps "$@" -f '
    {{- if .Error}}missing {{printf "%q" .Error.Err}} {{.ImportPath}}
    {{- else if or .DepsErrors (eq .Name "main")}}
    {{- else if .Standard}}standard {{.ImportPath}}
    {{- else if or .CgoFiles .SwigFiles .SwigCXXFiles}}native {{.ImportPath}}
    {{- else}}module {{.ImportPath}}
    {{- end}}' . >packages 2>errors || { cat errors >&2; exit 1; }

# A C compiler must not process a stranger's code while it can write to the shared caches.
grep -q '^native ' packages && kinds=standard || kinds='standard|module'
imports="errors $(sed -nE "s/^($kinds) ([A-Za-z0-9][^ ]*)\$/\\2/p" packages)"
go build -mod=mod -buildvcs=false "$@" $imports

# A test also needs the packages of its runner, and the results of vet for all that it imports.
if test -n "$FOR_TESTS"; then
    mkdir tests
    { echo 'package tests' && printf 'import _ "%s"\n' $imports | grep -Fxf main.go; } >tests/imports_test.go
    go test -mod=mod -exec true "$@" ./tests >/dev/null
fi

! grep -m 1 '^missing ' packages >&2 && touch complete
