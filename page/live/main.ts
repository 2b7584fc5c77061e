/** Entry point of the status page, which receives cluster snapshots from the controller and renders them. */
import { effect } from '@preact/signals';
import { options } from 'preact';
import { showPage } from '../parts/page-frame.js';
import { connection, head, isKnown } from './cluster.js';
import { titleText } from './head.js';
import { followAddress } from './key-lookup.js';
import { LivePage } from './live-page.js';

// Render at most once per animation frame.
options.debounceRendering = (draw) => void requestAnimationFrame(draw);
effect(() => {
  document.title = `${titleText.value} – Kvorum`;
  // The stylesheet selects on these attributes.
  document.body.dataset.link = connection.state.value;
  document.body.dataset.condition = isKnown.value ? head.value.condition : 'connecting';
});
showPage(LivePage);
followAddress();
connection.open();
