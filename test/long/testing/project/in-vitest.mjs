// Runs the libraries in Vitest.
import { createRequire } from "node:module";
import { createKeyv } from "@keyv/redis";
import { Cluster } from "ioredis";
import { it, vi } from "vitest";

vi.mock("ioredis", () => import("ringlet/testing"));
vi.mock("@redis/client", () => import("ringlet/testing/redis"));

const require = createRequire(import.meta.url);
require("./libraries.cjs")({ it, createKeyv, Cluster, realClient: require("@redis/client") });
