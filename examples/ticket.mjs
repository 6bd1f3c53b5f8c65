// Signs a ticket (JWT) that is valid for one hour.
// Usage: node examples/ticket.mjs <secret file>
import { readFileSync } from "node:fs";
import { SignJWT } from "jose";

const secret = new TextEncoder().encode(readFileSync(process.argv[2], "utf8").trim());
const ringlet = { read: ["room:*"], write: ["room:7:ann"] };
const ticket = new SignJWT({ ringlet }).setProtectedHeader({ alg: "HS256" });
console.log(await ticket.setExpirationTime("1h").sign(secret));
