// Closes the node after all test files have run.
export default () => globalThis.node.close();
