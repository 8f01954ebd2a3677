# shellcheck shell=sh
# Lets $RESOLVER copy the dependencies of the project to $OUT/lib.
case $RESOLVER in
mvn)
    mvn -B -q -Dmaven.repo.local="$SCRATCH/m2" \
        dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$OUT/lib"
    ;;
*gradle*)
    echo 'allprojects { afterEvaluate { p -> p.plugins.withId("java") {
        p.task("copyNodeLibraries", type: Copy) {
            from p.configurations.runtimeClasspath
            into System.getenv("OUT") + "/lib"
        }
    } } }' >"$OUT/init.gradle"
    GRADLE_USER_HOME=$SCRATCH/gradle "$RESOLVER" --no-daemon -q -I "$OUT/init.gradle" copyNodeLibraries
    ;;
esac
