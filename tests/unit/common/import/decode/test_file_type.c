/* tests/unit/common/import/decode/test_file_type.c: Tests recognizing files that cannot
 * be imported. */
#include <criterion/criterion.h>
#include <string.h>

#include "common/import/decode/file_type.h"

Test(file_type, a_file_that_is_not_a_list_is_named_for_what_it_is)
{
    static const char *const cases[][2] = {
        {"\xd0\xcf\x11\xe0\xa1", "workbook"},
        {"SQLite format 3", "sqlite3 -csv"},
        {"\x1f\x8b\x08", "compressed"},
        {"\n<!DOCTYPE html>", "error page"},
        {"<h1>Bad Gateway</h1>", "error page"},
        {"<?xml version=\"1.0\"?>\n<YealinkIPPhoneDirectory>", "XML phone book"},
        {"<AddressBook><Contact>", "CSV or vCard"},
        {"<?xml version=\"1.0\"?><Error><Key>phonebook.xml</Key>", "error page"},
        {"{\n  \"message\": \"Not Found\"}", "JSON"},
        {"PRAGMA foreign_keys=OFF;\n", "SQL dump"},
        {"\1\2\3\4\5\6\7\1\2\3", "not a text file"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *what = file_type_check(cases[i][0], strlen(cases[i][0]));

        cr_expect(what != NULL && strstr(what, cases[i][1]) != NULL, "case %zu", i);
    }
}

Test(file_type, keys_that_start_like_such_a_file_are_accepted)
{
    static const char *const lists[] = {"", "<sip:201@pbx>,1", "<0305550101>",
                                        "[sales],1", "PK,1"};

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        cr_expect_null(file_type_check(lists[i], strlen(lists[i])), "%s", lists[i]);
}

Test(file_type, sql_is_recognized_whichever_tool_wrote_it)
{
    static const char *const scripts[] = {
        "-- phpMyAdmin SQL Dump\n\nSET time_zone = \"+00:00\";\nCREATE TABLE `b` (\n  `n` text\n);",
        "-- MySQL dump 10.13\n--\n/*!40103 SET TIME_ZONE='+00:00' */;\nINSERT INTO `b` VALUES ('1');",
        "/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump 10.19\nCREATE TABLE `b` (\n  `n` text\n);",
        "-- MySQL dump 10.13\n--\n/*!40101 SET NAMES utf8 */;\n-- Dump completed",
        "BEGIN TRANSACTION;\nCREATE TABLE IF NOT EXISTS \"b\" (\n\t\"n\"\tTEXT\n);",
        "BEGIN TRANSACTION;\r\nCOMMIT;",
        "INSERT INTO \"table\" VALUES('1');",
        "-- 19\" rack\nSET NAMES utf8;\ninsert  into `call log`(`n`,`r`) values ('1','a');",
        "/*\n 2027-01-03\n*/\r\nLOCK TABLES b WRITE;\r\nINSERT IGNORE INTO b (n)\r\nVALUES\r\n('1');",
        "/*!40101 SET NAMES utf8 */;\nREPLACE INTO `b` (`n`) VALUES\n\t('1');",
        "\xef\xbb\xbfUSE [pbx]\nGO\nINSERT [dbo].[b] ([n]) VALUES (N'1')\nGO\n",
        "--\nSET row_security = off;\nCOPY public.b (n, r) FROM stdin;\n2125550100\tspam\n\\.\n",
        "REM INSERTING into B\nSET DEFINE OFF;\nInsert into B (N) values ('1');",
        "BEGIN;\nINSERT OR REPLACE INTO \"b\" VALUES('1');",
        "CREATE TABLE IF NOT EXISTS b(n text);",
        "create table b(n text);\ninsert or ignore into b values ('1');",
        "START TRANSACTION;\nUPDATE `b` SET `n` = '1' WHERE `id` = 1;",
        "MERGE INTO b AS t\nUSING (SELECT '1') AS s",
        "--\nINSERT INTO public.b (id, n) OVERRIDING SYSTEM VALUE VALUES (1, '1');",
        "SET DEFINE OFF;\nINSERT ALL\nINTO b (n) VALUES ('1')\nSELECT 1 FROM dual;",
        "INSERT LOW_PRIORITY INTO b VALUES\n('1');",
        "UPDATE OR INSERT INTO B (N) VALUES ('1') MATCHING (N);",
        "BEGIN;\nINSERT INTO b (n)\nSELECT '1';",
    };

    for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++) {
        const char *what = file_type_check(scripts[i], strlen(scripts[i]));

        cr_expect(what != NULL && strstr(what, "SQL dump") != NULL, "%s", scripts[i]);
    }
}

Test(file_type, a_list_may_have_words_and_values_of_sql)
{
    static const char *const lists[] = {
        "Insert coin,1\nUpdate phone set,2\nCreate table 4 (terrace),3\nReplace all values,4\n",
        "name,query\nadd,INSERT INTO b VALUES (1)\n",
        "name,query\nadd,\"BEGIN;\nINSERT INTO b VALUES (1);\"\n",
        "-- blocked\n2125550100\nINSERT INTO b VALUES (1);\n",
        "name,number\nInsert Coin Select,2125550100\n",
        "Insert Coin\nSelect Comfort\n",
        "insert\t1\nselect\t2\n",
        "replace\tREPLACE INTO b VALUES (1)\n",
        "Merge lane using (old),1\nmerge into left lane using (new),2\n",
        "Insert coin values (old),1\nReplace default values (2026),2\n",
        "Create table four (large terrace),1\nCopy file from stdin,2\n",
        "Update phone set volume=3\nInsert into slot\nSelect language\n",
        "REPLACE\tREPLACE INTO b VALUES (1)\nUPDATE\tUPDATE b SET n = 1\n",
        "/* never closed\nINSERT",
    };

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        cr_expect_null(file_type_check(lists[i], strlen(lists[i])), "%s", lists[i]);
}
