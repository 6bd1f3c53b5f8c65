// The Jest configuration. Run the tests with: npx jest
export default {
  globalSetup: "./start-node.mjs",
  globalTeardown: "./close-node.mjs",
};
