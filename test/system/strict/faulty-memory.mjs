// Preloaded into a node. On SIGUSR2, overwrites a text in the memory of all WebAssembly instances.
const memories = [];
WebAssembly.Instance = new Proxy(WebAssembly.Instance, {
  construct(Instance, args) {
    const instance = new Instance(...args);
    if (instance.exports.memory !== undefined) memories.push(instance.exports.memory);
    return instance;
  },
});

process.on("SIGUSR2", () => {
  for (const { buffer } of memories) {
    const bytes = Buffer.from(buffer);
    for (let at = bytes.indexOf("right!"); at !== -1; at = bytes.indexOf("right!")) {
      bytes.write("wrong!", at);
    }
  }
});
