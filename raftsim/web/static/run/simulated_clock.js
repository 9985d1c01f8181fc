/** Controls a simulated cluster's clock, which can be paused, stepped, slowed down, or sped up. */

import { changeTime, fetchActions, goBack } from "../page/server_requests.js";

export class SimulatedClock {
  #usual = 1; // the speed to use when the clock isn't paused

  /** @param {number} speed simulated seconds per second */
  constructor(speed) {
    this.speed = speed;
  }

  /** Return the clock of the cluster that the UI is connected to, or null if the servers are live. */
  static async find() {
    const { speed } = await fetchActions();
    return speed === undefined ? null : new SimulatedClock(speed);
  }

  /** The clock's current speed or, if it's paused, the speed at which it will resume. */
  get usual() {
    return this.speed || this.#usual;
  }

  /** @param {number} speed */
  async set(speed) {
    this.#usual = speed || this.usual;
    this.speed = (await changeTime({ speed })).speed ?? this.speed;
  }

  toggle() {
    return this.set(this.speed ? 0 : this.#usual);
  }

  /**
   * Rewind the cluster to an earlier point and pause its clock there.
   * @param {import("../page/server_requests.js").GoBack} request
   */
  async back(request) {
    const response = await goBack(request);
    this.speed = response.speed ?? this.speed;
    return response;
  }

  /** Advance to the next event. */
  step() {
    return changeTime({ step: "event" });
  }
}
