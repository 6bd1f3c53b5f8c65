export const SESSION_SECONDS = 24 * 60 * 60;

export async function createSession(store, user) {
  const id = crypto.randomUUID();
  await store.set(`session:${id}`, JSON.stringify(user), { expiresInMs: SESSION_SECONDS * 1000 });
  return id;
}

export const readSession = (store, id) => store.get(`session:${id}`, { as: "json" });

export const endSession = (store, id) => store.del(`session:${id}`);

/** Allows five attempts from an address, in the minute that begins with the first attempt. */
export async function mayLogIn(store, address) {
  const [attempts] = await store.transaction(
    [
      ["INCR", `logins:${address}`],
      ["EXPIRE", `logins:${address}`, 60, "NX"],
    ],
    { errors: "throw" },
  );
  return attempts <= 5;
}
