/** Entry point of the data browser, a web UI that reads and edits keys through the public client API. */
import { mountPage } from '../components/layout.js';
import { App } from './app.js';
import { syncWithUrl } from './app-state.js';
import { signIn, discoverStatusPageUrl } from './session.js';

mountPage(App);
syncWithUrl();
void discoverStatusPageUrl();
void signIn('');
