// Lets npm send requests only to the registry in ONLY_REGISTRIES, and to where that redirects them.
// Any package can depend on a URL, and few versions of npm have a switch against that.
const { appendFileSync } = require("node:fs");
const { join } = require("node:path");

const origins = new Set([new URL(process.env.ONLY_REGISTRIES).origin]);

for (const client of [require("node:http"), require("node:https")]) {
  const send = client.request;
  client.request = (options, ...rest) => {
    const url = new URL(`${options.protocol}//${options.host}${options.path}`);
    if (!origins.has(url.origin)) {
      appendFileSync(join(__dirname, "refused"), `${url}\n`);
      // npm would retry a failed request for a minute.
      process.exit(1);
    }

    return send(options, ...rest).on("response", ({ headers }) => {
      if (headers.location) {
        origins.add(new URL(headers.location, url).origin);
      }
    });
  };
}
