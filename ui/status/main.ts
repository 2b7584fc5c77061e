/** Entry point of the status page, which receives cluster snapshots from the controller and renders them. */
import { effect } from '@preact/signals';
import { options } from 'preact';
import { mountPage } from '../components/layout.js';
import { statusConnection, clusterSummary, hasStatusSnapshot } from './cluster-state.js';
import { documentTitle } from './header.js';
import { syncSelectedKeyWithUrl } from './key-lookup.js';
import { StatusPage } from './status-page.js';

// Render at most once per animation frame.
options.debounceRendering = (draw) => void requestAnimationFrame(draw);
effect(() => {
  document.title = `${documentTitle.value} – Kvorum`;
  // The stylesheet selects on these attributes.
  document.body.dataset.link = statusConnection.state.value;
  document.body.dataset.condition = hasStatusSnapshot.value ? clusterSummary.value.condition : 'connecting';
});
mountPage(StatusPage);
syncSelectedKeyWithUrl();
statusConnection.open();
