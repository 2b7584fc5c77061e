/** Entry point of the data browser, a web UI that reads and edits keys through the public client API. */
import { showPage } from '../parts/page-frame.js';
import { App } from './app.js';
import { followAddress } from './browser.js';
import { enter, findLivePage } from './session.js';

showPage(App);
followAddress();
void findLivePage();
void enter('');
