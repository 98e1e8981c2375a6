#include "CConsole.h"

#include <string.h>

// The files are put into the program as they are; C has had a word for it since 2023.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char index_html[] = {
#embed "files/index.html"
};
static const unsigned char style_css[] = {
#embed "files/style.css"
};
static const unsigned char app_js[] = {
#embed "files/app.js"
};
static const unsigned char api_js[] = {
#embed "files/api.js"
};
static const unsigned char dom_js[] = {
#embed "files/dom.js"
};
static const unsigned char format_js[] = {
#embed "files/format.js"
};
static const unsigned char ensemble_js[] = {
#embed "files/ensemble.js"
};
static const unsigned char tree_js[] = {
#embed "files/tree.js"
};
static const unsigned char node_js[] = {
#embed "files/node.js"
};
static const unsigned char dialog_js[] = {
#embed "files/dialog.js"
};
static const unsigned char login_js[] = {
#embed "files/login.js"
};
static const unsigned char editing_js[] = {
#embed "files/editing.js"
};
static const unsigned char sessions_js[] = {
#embed "files/sessions.js"
};
static const unsigned char watches_js[] = {
#embed "files/watches.js"
};
static const unsigned char activity_js[] = {
#embed "files/activity.js"
};
static const unsigned char load_js[] = {
#embed "files/load.js"
};
static const unsigned char storage_js[] = {
#embed "files/storage.js"
};
static const unsigned char settings_js[] = {
#embed "files/settings.js"
};
static const unsigned char compare_js[] = {
#embed "files/compare.js"
};
static const unsigned char chart_js[] = {
#embed "files/chart.js"
};
static const unsigned char search_js[] = {
#embed "files/search.js"
};
static const unsigned char icon_svg[] = {
#embed "files/icon.svg"
};

static const struct {
    const char *name;
    const unsigned char *bytes;
    size_t size;
} files[] = {
    {"index.html", index_html, sizeof index_html},
    {"style.css", style_css, sizeof style_css},
    {"app.js", app_js, sizeof app_js},
    {"api.js", api_js, sizeof api_js},
    {"dom.js", dom_js, sizeof dom_js},
    {"format.js", format_js, sizeof format_js},
    {"ensemble.js", ensemble_js, sizeof ensemble_js},
    {"tree.js", tree_js, sizeof tree_js},
    {"node.js", node_js, sizeof node_js},
    {"dialog.js", dialog_js, sizeof dialog_js},
    {"login.js", login_js, sizeof login_js},
    {"editing.js", editing_js, sizeof editing_js},
    {"sessions.js", sessions_js, sizeof sessions_js},
    {"watches.js", watches_js, sizeof watches_js},
    {"activity.js", activity_js, sizeof activity_js},
    {"load.js", load_js, sizeof load_js},
    {"storage.js", storage_js, sizeof storage_js},
    {"settings.js", settings_js, sizeof settings_js},
    {"compare.js", compare_js, sizeof compare_js},
    {"chart.js", chart_js, sizeof chart_js},
    {"search.js", search_js, sizeof search_js},
    {"icon.svg", icon_svg, sizeof icon_svg},
};

const unsigned char *aviary_console_file(const char *name, size_t *size) {
    for (size_t index = 0; index < sizeof files / sizeof *files; index++) {
        if (strcmp(files[index].name, name) == 0) {
            *size = files[index].size;
            return files[index].bytes;
        }
    }
    return NULL;
}
