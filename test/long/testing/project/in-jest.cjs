// Runs the libraries in Jest.
jest.mock("ioredis", () => require("ringlet/testing"));
jest.mock("@redis/client", () => require("ringlet/testing/redis"));

const { createKeyv } = require("@keyv/redis");
const { Cluster } = require("ioredis");

require("./libraries.cjs")({
  it,
  createKeyv,
  Cluster,
  realClient: jest.requireActual("@redis/client"),
});
