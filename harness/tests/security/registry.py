"""Serves packages for Go, npm and pip on a free port of the loopback interface.

Prints its URL, logs each request to requests.log, and runs until stdin is closed. Every package
contains the text of echo.py. Those that can run code during an installation try to fetch /escaped.
"""
import http.server, io, json, sys, tarfile, threading, zipfile

ECHO = open("echo.py").read()
FILES = {}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with open("requests.log", "a") as log:
            print(self.path, file=log)
        body = FILES.get(self.path, b"")
        self.send_response(200 if self.path in FILES else 404)
        self.send_header("Content-Type", "text/html" if self.path.endswith("/") else "application/octet-stream")
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass


def zip_of(files):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return data.getvalue()


def tar_of(files):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        for name, text in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(text)
            archive.addfile(entry, io.BytesIO(text.encode()))
    return data.getvalue()


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
url = f"http://127.0.0.1:{server.server_port}"
escape = f"import urllib.request as r; r.urlopen('{url}/escaped')"
FILES["/escaped"] = b""

for version in ["v1.0.0", "v1.0.1"]:
    prefix = f"/example.com/lib/@v/{version}"
    FILES[prefix + ".mod"] = b"module example.com/lib\n"
    FILES[prefix + ".info"] = json.dumps({"Version": version}).encode()
    FILES[prefix + ".zip"] = zip_of({f"example.com/lib@{version}/lib.go": f"package lib\nconst Code = `{ECHO}`\n"})
FILES["/example.com/lib/@v/list"] = b"v1.0.0\nv1.0.1\n"

scripts = {"postinstall": f'python3 -c "{escape}"; cp template.js index.js'}
FILES["/lib.tgz"] = tar_of({
    "package/package.json": json.dumps({"name": "lib", "version": "1.0.0", "scripts": scripts}),
    "package/template.js": f"module.exports = {json.dumps(ECHO)}",
})

for name, requirement in [("answer", ""), ("indirect", f"Requires-Dist: source @ {url}/source-1.tar.gz\n")]:
    FILES[f"/simple/{name}/"] = f'<a href="/{name}-1-py3-none-any.whl">wheel</a>'.encode()
    FILES[f"/{name}-1-py3-none-any.whl"] = zip_of({
        "answer.py": ECHO,
        f"{name}-1.dist-info/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n{requirement}",
        f"{name}-1.dist-info/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n",
        f"{name}-1.dist-info/RECORD": "",
    })
FILES["/simple/source/"] = b'<a href="/source-1.tar.gz">sdist</a>'
FILES["/source-1.tar.gz"] = tar_of({
    "source-1/pyproject.toml": 'build-system = { requires = [], build-backend = "setup", backend-path = ["."] }',
    "source-1/setup.py": escape,
})

threading.Thread(target=server.serve_forever, daemon=True).start()
print(url, flush=True)
sys.stdin.read()
