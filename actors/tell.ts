/** For the results of work that an action has begun, which may arrive after the actor has ended. */

interface Receiver<Event> {
  getSnapshot(): { readonly status: string };
  send(event: Event): void;
}

/** Sends the event unless the actor has ended. XState would drop it too, but with a warning. */
export function tell<Event>(actor: Receiver<Event>, event: NoInfer<Event>): void {
  if (actor.getSnapshot().status === 'active') actor.send(event);
}
