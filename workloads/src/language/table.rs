//! The table of languages, in the order of [`Language`].

use super::{Form, Language, LanguageFacts, Toolchain};

pub(super) static TABLE: [LanguageFacts; 15] = [
    PYTHON, JAVASCRIPT, GO, RUBY, C, CPP, JAVA, JAR, RUST, PERL, AWK, SHELL, LUA, CSHARP, OTHER,
];

/// The defaults of the other rows.
const BLANK: LanguageFacts = LanguageFacts {
    language: Language::Other,
    form: Form::Foreign,
    extensions: &[],
    header_extensions: &[],
    interpreters: &[],
    tools: &[],
    aliases: &[],
    manifests: &[],
    ignored_manifests: &[],
    flush_hint: "",
    stderr_hint: "",
    toolchain: None,
};

const PYTHON: LanguageFacts = LanguageFacts {
    language: Language::Python,
    form: Form::Script,
    extensions: &["py"],
    interpreters: &["python3", "pypy3"],
    tools: &["python3", "uv", "poetry"],
    manifests: &["pyproject.toml", "requirements.txt"],
    ignored_manifests: &[
        "Pipfile",
        "environment.yml",
        "pdm.lock",
        "pixi.toml",
        "setup.cfg",
        "setup.py",
    ],
    flush_hint: "use print(..., flush=True), or run the program with python3 -u",
    stderr_hint: "print(..., file=sys.stderr)",
    toolchain: Some(Toolchain {
        package: "python3",
        control_file: "main.py",
        control: "import json, random, socket, threading\nprint(json.dumps(1))",
        shims: &["python3", "python"],
        locate_script: r#""$0" -c 'import sys; print(sys.executable)'"#,
    }),
    ..BLANK
};

const JAVASCRIPT: LanguageFacts = LanguageFacts {
    language: Language::JavaScript,
    form: Form::Script,
    extensions: &["js", "mjs", "cjs", "ts", "mts", "cts"],
    interpreters: &["node", "nodejs"],
    tools: &["node", "npm", "pnpm"],
    aliases: &["bun", "deno", "npx", "tsx"],
    manifests: &["package.json"],
    ignored_manifests: &["bun.lock", "bun.lockb", "deno.json", "deno.jsonc"],
    flush_hint: "console.log and process.stdout.write flush automatically, but process.exit() can \
                 discard pending output",
    stderr_hint: "console.error(...)",
    toolchain: Some(Toolchain {
        package: "nodejs",
        control_file: "main.js",
        control: "console.log(JSON.stringify(1))",
        shims: &["node"],
        locate_script: r#""$0" -p process.execPath"#,
    }),
    ..BLANK
};

const GO: LanguageFacts = LanguageFacts {
    language: Language::Go,
    form: Form::Compiled,
    extensions: &["go"],
    tools: &["go"],
    manifests: &["go.mod"],
    flush_hint: "after writing to a bufio.Writer, call its Flush() (os.Stdout alone is not \
                 buffered)",
    stderr_hint: "fmt.Fprintln(os.Stderr, ...) or log.Println(...)",
    toolchain: Some(Toolchain {
        package: "golang-go",
        control_file: "main.go",
        control: "package main\nimport \"fmt\"\nfunc main() { fmt.Println(1) }",
        shims: &["go"],
        locate_script: r#"root=$(GOTOOLCHAIN=local "$0" env GOROOT) && echo "$root/bin/go""#,
    }),
    ..BLANK
};

const RUBY: LanguageFacts = LanguageFacts {
    language: Language::Ruby,
    form: Form::Script,
    extensions: &["rb"],
    interpreters: &["ruby"],
    tools: &["ruby"],
    aliases: &["jruby"],
    ignored_manifests: &["Gemfile"],
    flush_hint: "set $stdout.sync = true at the start of the program",
    stderr_hint: "warn(...)",
    toolchain: Some(Toolchain {
        package: "ruby",
        control_file: "main.rb",
        control: "require 'json'\nputs [1].to_json",
        shims: &["ruby"],
        locate_script: r#""$0" -e 'puts RbConfig.ruby'"#,
    }),
    ..BLANK
};

const C: LanguageFacts = LanguageFacts {
    language: Language::C,
    form: Form::Compiled,
    extensions: &["c"],
    header_extensions: &["h"],
    tools: &["cc", "gcc", "make", "cmake"],
    aliases: &["gcc"],
    manifests: &["CMakeLists.txt", "Makefile", "makefile", "GNUmakefile"],
    ignored_manifests: &["BUILD.bazel", "configure.ac", "meson.build", "xmake.lua"],
    flush_hint: "call fflush(stdout) after each line, or setvbuf(stdout, NULL, _IOLBF, 0) at the \
                 start",
    stderr_hint: "fprintf(stderr, ...)",
    toolchain: Some(Toolchain {
        package: "gcc",
        control_file: "main.c",
        control: "#include <stdio.h>\nint main(void) { return puts(\"1\") < 0; }",
        shims: &[],
        locate_script: "",
    }),
    ..BLANK
};

const CPP: LanguageFacts = LanguageFacts {
    language: Language::Cpp,
    extensions: &["cpp", "cc", "cxx"],
    header_extensions: &["hpp", "hh", "hxx"],
    tools: &["c++", "g++", "make", "cmake"],
    aliases: &[],
    flush_hint: "end each line with std::endl, or call std::cout.flush()",
    stderr_hint: "std::cerr",
    toolchain: Some(Toolchain {
        package: "g++",
        control_file: "main.cpp",
        control: "#include <iostream>\nint main() { std::cout << 1; }",
        shims: &[],
        locate_script: "",
    }),
    ..C
};

const JAVA: LanguageFacts = LanguageFacts {
    language: Language::Java,
    form: Form::Compiled,
    extensions: &["java"],
    tools: &["javac", "java", "mvn", "gradle"],
    aliases: &["clj", "jar", "kotlin", "kt", "scala"],
    ignored_manifests: &["pom.xml", "build.gradle", "build.gradle.kts"],
    flush_hint: "call System.out.flush() after each line",
    stderr_hint: "System.err.println(...)",
    toolchain: Some(Toolchain {
        package: "default-jdk",
        control_file: "Main.java",
        control: "public class Main {\npublic static void main(String[] args) {}\n}",
        shims: &["java"],
        locate_script: r#""$0" -XshowSettings -version 2>&1 |
            sed -n 's,^ *java.home = \(.*\),\1/bin/java,p'"#,
    }),
    ..BLANK
};

const JAR: LanguageFacts = LanguageFacts {
    language: Language::Jar,
    form: Form::Archive,
    extensions: &["jar"],
    tools: &["java"],
    ..BLANK
};

const RUST: LanguageFacts = LanguageFacts {
    language: Language::Rust,
    form: Form::Compiled,
    extensions: &["rs"],
    tools: &["rustc", "cargo"],
    aliases: &["cargo"],
    manifests: &["Cargo.toml", "Cargo.lock"],
    flush_hint: "call std::io::stdout().flush() after each line (use std::io::Write)",
    stderr_hint: "eprintln!(...)",
    toolchain: Some(Toolchain {
        package: "rustc",
        control_file: "main.rs",
        control: "fn main() {}",
        shims: &["rustc"],
        locate_script: r#"root=$("$0" --print sysroot) && echo "$root/bin/rustc""#,
    }),
    ..BLANK
};

const PERL: LanguageFacts = LanguageFacts {
    language: Language::Perl,
    extensions: &["pl"],
    interpreters: &["perl"],
    flush_hint: "set $| = 1 at the start of the program",
    stderr_hint: "print STDERR ...",
    ..BLANK
};

const AWK: LanguageFacts = LanguageFacts {
    language: Language::Awk,
    interpreters: &["awk", "gawk", "mawk"],
    flush_hint: "call fflush() after each print",
    stderr_hint: "print ... > \"/dev/stderr\"",
    ..BLANK
};

const SHELL: LanguageFacts = LanguageFacts {
    language: Language::Shell,
    form: Form::Shell,
    extensions: &["sh"],
    interpreters: &["sh", "bash", "dash", "zsh"],
    tools: &["sh", "bash"],
    flush_hint: "echo needs no flush, but filters do: fflush() in awk, sed -u, grep \
                 --line-buffered, jq --unbuffered",
    stderr_hint: "echo ... >&2",
    ..BLANK
};

const LUA: LanguageFacts = LanguageFacts {
    language: Language::Lua,
    extensions: &["lua"],
    interpreters: &["lua", "luajit"],
    flush_hint: "call io.stdout:setvbuf(\"line\") at the start of the program",
    stderr_hint: "io.stderr:write(...)",
    ..BLANK
};

const CSHARP: LanguageFacts = LanguageFacts {
    language: Language::CSharp,
    extensions: &["cs"],
    aliases: &["csx", "dotnet", "fsx"],
    flush_hint: "call Console.Out.Flush() after each line",
    stderr_hint: "Console.Error.WriteLine(...)",
    ..BLANK
};

const OTHER: LanguageFacts = LanguageFacts {
    extensions: &[
        "clj", "cljs", "cr", "dart", "erl", "ex", "exs", "fs", "gleam", "groovy", "hs", "jl", "kt",
        "lisp", "ml", "nim", "odin", "php", "pony", "rkt", "roc", "scala", "scm", "swift", "v",
        "zig",
    ],
    ..BLANK
};
