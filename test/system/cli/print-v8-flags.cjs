// Preloaded into a server, so that it prints the flags that it passes to V8.
const v8 = require("node:v8");

const { setFlagsFromString } = v8;
v8.setFlagsFromString = (flags) => {
  console.error(`V8: ${flags}`);
  setFlagsFromString(flags);
};
