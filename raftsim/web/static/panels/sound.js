/** Plays a tone when the leader is lost or an invariant is violated. Off by default. */

import { byId, setAttributes } from "../page/dom.js";

const STORAGE_KEY = "raftsim-sound"; // localStorage key; storage may be blocked
const LEADER_LOST_HZ = 330;
const VIOLATION_HZ = 165;
const TONE_S = 0.4;

/** @type {AudioContext | undefined} */
let audio;

export class Sound {
  /** The leader at the previous redraw. @type {string | undefined} */
  #leader;
  #wasViolated = false;

  /** @param {import("../run/player.js").Player} player @param {AbortSignal} signal removes the listeners */
  constructor(player, signal) {
    this.player = player;
    const box = byId("sound");
    setAttributes(box.parentElement, { hidden: !("AudioContext" in window) });
    try {
      box.checked = localStorage.getItem(STORAGE_KEY) === "yes";
    } catch {} // localStorage is blocked
    const changed = () => {
      if (box.checked) tone(LEADER_LOST_HZ);
      try {
        localStorage.setItem(STORAGE_KEY, box.checked ? "yes" : "no");
      } catch {}
    };
    box.addEventListener("change", changed, { signal });
  }

  /**
   * Play a tone if needed. Losing the leader only makes a sound during playback, not when the user jumps through time.
   * @param {import("../run/player.js").Moment} moment
   */
  draw({ run, state, seq }) {
    const [leader] = [...state.servers]
      .filter(([, { up, role }]) => up && role === "leader")
      .sort(([, a], [, b]) => b.term - a.term)
      .map(([name]) => name);
    const isViolated = seq >= (run.markers.violation?.seq ?? Infinity);
    const isPlaying = this.player.playing;
    if (byId("sound").checked) {
      if (isViolated && !this.#wasViolated && (isPlaying || run.served)) tone(VIOLATION_HZ);
      else if (isPlaying && this.#leader && leader !== this.#leader) tone(LEADER_LOST_HZ);
    }
    this.#leader = leader;
    this.#wasViolated = isViolated;
  }
}

/** @param {number} hertz */
function tone(hertz) {
  audio ??= new AudioContext();
  void audio.resume(); // browsers suspend a context that's created before the first click
  const [source, volume] = [audio.createOscillator(), audio.createGain()];
  const end = audio.currentTime + TONE_S;
  source.frequency.value = hertz;
  volume.gain.value = 0.2;
  volume.gain.exponentialRampToValueAtTime(0.001, end);
  source.connect(volume).connect(audio.destination);
  source.start();
  source.stop(end);
}
