/** Entry point of the data browser, a web UI that reads and edits keys through the public client API. */
import { mountPage } from '../components/layout.js';
import { App } from './app.js';
import { syncAppStateWithUrl } from './app-state.js';
import { signIn, discoverStatusPageUrl } from './session.js';

mountPage(App);
syncAppStateWithUrl();
void discoverStatusPageUrl();
void signIn('');
