import { fail, redirect } from "@sveltejs/kit";
import { createSession, endSession, mayLogIn, SESSION_SECONDS } from "../sessions.js";

export const load = ({ locals }) => ({ user: locals.user });

export const actions = {
  async login({ request, cookies, locals: { store }, getClientAddress }) {
    if (!(await mayLogIn(store, getClientAddress()))) {
      return fail(429, { error: "Too many attempts. Try again in a minute." });
    }
    // A real application verifies the user's credentials here.
    const name = String((await request.formData()).get("name") ?? "").trim();
    if (name === "" || name.length > 100) return fail(400, { error: "Enter a short name." });
    const id = await createSession(store, { name });
    cookies.set("session", id, { path: "/", maxAge: SESSION_SECONDS });
    redirect(303, "/");
  },

  async logout({ cookies, locals: { store, user } }) {
    if (user) await endSession(store, cookies.get("session"));
    cookies.delete("session", { path: "/" });
    redirect(303, "/");
  },
};
