# Prints the arguments as words of the shell. Paths below $TOP get that variable in its place, so
# that they lead to the copy in which the tests run.
quote() {
    awk -v q="'" '
        function replace(text, old, new,    at, done) {
            while ((at = index(text, old)) > 0) {
                done = done substr(text, 1, at - 1) new
                text = substr(text, at + length(old))
            }
            return done text
        }
        BEGIN {
            for (i = 1; i < ARGC; i++) {
                word = replace(ARGV[i], q, q "\\" q q)
                printf " %s", q replace(word, ENVIRON["TOP"], q "\"$TOP\"" q) q
            }
        }' "$@"
}

