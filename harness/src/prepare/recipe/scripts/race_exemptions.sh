# Disarms the annotations by which the sources below the working directory could hide from the race
# detector, or behave differently under it. Line numbers stay the same.
find . -name '*.go' -type f ! -path '*/vendor/golang.org/*' -exec sed -i -E \
    's,//go:norace,//,; \,^//(go:| *\+)build ,s,\brace\b,norace,g' {} +
find . -type f \( -name '*.[ch]' -o -name '*.[ch]pp' -o -name '*.[ch]xx' -o -name '*.cc' \) -exec sed -i -E \
    's,\b_*(no_sanitize|disable_sanitizer|SANITIZE_THREAD|thread_sanitizer|tsan_|AnnotateIgnore|AnnotateBenign),unused_\1,g' {} +

# The preprocessor can assemble a name that the sources do not contain.
for name in no_sanitize no_sanitize_thread __no_sanitize__ __no_sanitize_thread__ __tsan_default_options __tsan_default_suppressions; do
    export RENAMED="$RENAMED -D$name=unused_$name"
done
