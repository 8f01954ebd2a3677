// Prints each module in the arguments that is not installed.
for (const name of process.argv.slice(1)) {
  try {
    require.resolve(name);
  } catch (error) {
    // Any other error is about a package that only `import` can load.
    if (error.code === "MODULE_NOT_FOUND") console.log(name);
  }
}
