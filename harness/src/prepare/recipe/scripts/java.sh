# Compiles the entry point $1 into $OUT. The other arguments are the sources without a `main`.
# $RESOLVER is the tool that downloads the dependencies, if there are any.
case $RESOLVER in
mvn)
    mvn -B -q -Dmaven.repo.local="$SCRATCH/m2" \
        dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$OUT/lib" || exit
    ;;
*gradle*)
    echo 'allprojects { afterEvaluate { p -> p.plugins.withId("java") {
        p.task("copyNodeLibraries", type: Copy) {
            from p.configurations.runtimeClasspath
            into System.getenv("OUT") + "/lib"
        }
    } } }' >"$OUT/init.gradle"
    GRADLE_USER_HOME=$SCRATCH/gradle "$RESOLVER" --no-daemon -q -I "$OUT/init.gradle" copyNodeLibraries ||
        { echo "Gradle could not resolve the dependencies" >&2; exit 1; }
    ;;
esac
mkdir -p "$OUT/lib" && find . -name '*.jar' ! -path '*/.built/*' ! -path '*/target/*' -exec cp {} "$OUT/lib" \;

# The first attempt compiles only what the entry point needs, so unrelated files may be broken.
compile() { javac -proc:none -encoding "$ENCODING" -cp "$OUT/lib/*:$CLASSPATH" -d "$OUT" "$@"; }
compile -sourcepath "$SOURCES" "$1" >"$OUT/first.log" 2>&1 || compile "$@" || exit
if test -d src/main/resources; then cp -R src/main/resources/. "$OUT"; fi
