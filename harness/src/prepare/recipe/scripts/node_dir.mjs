// Enters the node's own directory as soon as Node.js has found the program's first module.
import { registerHooks } from "node:module";

registerHooks({
  resolve(specifier, context, next) {
    const result = next(specifier, context);
    const dir = process.env.SPLITBRAIN_NODE_DIR;
    if (dir && result.url.startsWith("file:") && !result.url.includes("/node_modules/")) {
      delete process.env.SPLITBRAIN_NODE_DIR;
      process.chdir(dir);
    }
    return result;
  },
});
