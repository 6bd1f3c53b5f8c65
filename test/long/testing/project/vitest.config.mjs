export default {
  test: {
    include: ["in-vitest.mjs"],
    testTimeout: 120_000,
    server: { deps: { inline: ["@keyv/redis"] } },
  },
};
