# Makes the working directory part of a module that the installed Go accepts. That module may
# start in a parent directory, up to $TOP.
module=go.mod
if ! test -f go.mod; then
    module=$(go env GOMOD)
    case $module in "${TOP:-$PWD}"/*) ;; *) module=go.mod && go mod init node 2>&- ;; esac
fi

# Go before 1.21 rejects the patch versions and `toolchain` lines that later versions write.
if grep -Esq '^(go [0-9]+\.[0-9]+\.|toolchain )' "$module" && ! go list -m >/dev/null 2>&1; then
    sed -i.old -E 's,^(go [0-9]+\.[0-9]+)\..*,\1,; \,^toolchain ,d' "$module"
fi
