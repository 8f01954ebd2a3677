# shellcheck shell=sh
# Runs `compile STANDARD FILE...` with each of $STANDARDS that `is_supported`, until one succeeds.
# The errors are those for the first, which is the newest.
compile_with_any_standard() {
    errors=
    for standard in $STANDARDS; do
        is_supported "$standard" >/dev/null 2>&1 || continue
        output=$(compile "$standard" "$@" 2>&1) && return
        errors=${errors:-$output}
    done

    # A compiler that supports no standard is broken, and says why.
    test -n "$errors" || errors=$(is_supported "$standard" 2>&1)
    printf '%s\n' "$errors" >&2
    return 1
}
