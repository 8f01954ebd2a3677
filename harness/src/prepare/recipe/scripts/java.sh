# Compiles the entry point $1 into $OUT. The other arguments are the sources without a `main`.
mkdir -p "$OUT/lib" && find . -name '*.jar' ! -path '*/.built/*' ! -path '*/target/*' -exec cp {} "$OUT/lib" \;

# Since Java 23, the annotation processors in libraries run only on request.
processing=
if grep -qrs META-INF/services/javax.annotation.processing.Processor "$OUT/lib"; then
    ! javac -proc:full --version >/dev/null 2>&1 || processing=-proc:full
fi

# The first attempt compiles only what the entry point needs, so unrelated files may be broken.
compile() { javac $processing -encoding "$ENCODING" -cp "$OUT/lib/*:$CLASSPATH" -d "$OUT" "$@"; }
compile -sourcepath "$SOURCES" "$1" >"$OUT/first.log" 2>&1 || compile "$@" || exit
if test -d src/main/resources; then cp -R src/main/resources/. "$OUT"; fi
