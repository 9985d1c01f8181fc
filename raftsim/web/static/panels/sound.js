/** Plays a tone when the leader is lost or an invariant is violated. Off by default. */

import { byId, setAttributes } from "../page/dom.js";

const WANTED = "raftsim-sound"; // localStorage key; storage may be blocked
const LOST_HZ = 330;
const BROKEN_HZ = 165;
const TONE_S = 0.4;

/** @type {AudioContext | undefined} */
let audio;

export class Sound {
  /** The leader at the previous redraw. @type {string | undefined} */
  #leader;
  #broken = false;

  /** @param {import("../run/player.js").Player} player @param {AbortSignal} signal removes the listeners */
  constructor(player, signal) {
    this.player = player;
    const box = byId("sound");
    setAttributes(box.parentElement, { hidden: !("AudioContext" in window) });
    try {
      box.checked = localStorage.getItem(WANTED) === "yes";
    } catch {} // localStorage is blocked
    const changed = () => {
      if (box.checked) tone(LOST_HZ);
      try {
        localStorage.setItem(WANTED, box.checked ? "yes" : "no");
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
      .sort(([, one], [, other]) => other.term - one.term)
      .map(([name]) => name);
    const broken = seq >= (run.markers.violation?.seq ?? Infinity);
    const passes = this.player.playing;
    if (byId("sound").checked) {
      if (broken && !this.#broken && (passes || run.served)) tone(BROKEN_HZ);
      else if (passes && this.#leader && leader !== this.#leader) tone(LOST_HZ);
    }
    this.#leader = leader;
    this.#broken = broken;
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
