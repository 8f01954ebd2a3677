# Makes the working directory part of a module that the installed Go accepts.
module=go.mod
test -f go.mod || module=$(go env GOMOD)
test -f "$module" || go mod init node 2>&-

# Go before 1.21 rejects the patch versions and `toolchain` lines that later versions write.
if grep -Esq '^(go [0-9]+\.[0-9]+\.|toolchain )' "$module" && ! go list -m >/dev/null 2>&1; then
    sed -i.old -E 's,^(go [0-9]+\.[0-9]+)\..*,\1,; \,^toolchain ,d' "$module"
fi
